"""A chat with memory, with the client alone: the second session knows what was said in the first. The user
sees what each turn has changed, and can undo, list and correct it."""

import memql
from memql.adapters.prompts import quote
from memql.client import Change, User


def complete(messages: list[dict[str, str]]) -> str:
    """Stand in for a language model. Replace this with a call of yours."""
    prompt = messages[-1]["content"]
    if prompt.endswith("cook?") and "Ann is allergic to peanuts" in prompt:
        return "Try a mushroom risotto. It has no peanuts."
    return "Thanks, I will keep that in mind."


def chat(user: User, conversation: str, texts: list[str]) -> list[Change]:
    """Answer the texts, and return what they have changed in the memory."""
    history, updates = [], []
    for text in texts:
        context = user.context(text, max_tokens=500)
        # Only this request has the context, and at its end: a provider can cache all that precedes it.
        question = {"role": "user", "content": f"{quote(context.text)}\n\n{text}".lstrip()}
        answer = complete([{"role": "system", "content": "You help with cooking."}, *history, question])
        history += [{"role": "user", "content": text}, {"role": "assistant", "content": answer}]
        added = user.add(history, conversation=conversation)  # records only what is new
        context.answered(answer, conversation=conversation)  # links the answer to what the model was given
        print(f"{conversation}  {user.name}: {text}\n{conversation}  Assistant: {answer}")
        for change in user.changes(added):  # waits for the new facts, so call it after the answer is shown
            print(f"{conversation}  Memory updated, {change}")
            updates.append(change)
    return updates


with memql.open() as db:  # temporary; memql.open("./memory") keeps the data
    ann = db.user("ann", name="Ann")
    chat(ann, "monday", ["I am allergic to peanuts."])
    chat(ann, "friday", ["What should I cook?"])
    chat(ann, "saturday", ["I live in Porto."])
    updates = chat(ann, "sunday", ["I moved to Lisbon."])

    ann.undo(updates[0])  # a button beside "Memory updated": Ann lives in Porto again
    print("\nKnown:", *ann.facts(), *ann.statements(), sep="\n  ")  # a page of settings
    home = next(fact for fact in ann.facts() if "Porto" in fact.text)
    ann.update(home.id, "Ann lives in Braga")
    print(f"\n{ann.profile()}")
