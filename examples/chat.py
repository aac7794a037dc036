"""A chat with memory, with the client alone: the second session knows what was said in the first."""

import memql
from memql.adapters.prompts import quote
from memql.client import User


def complete(messages: list[dict[str, str]]) -> str:
    """Stand in for a language model. Replace this with a call of yours."""
    if "Ann is allergic to peanuts" in messages[-1]["content"]:
        return "Try a mushroom risotto. It has no peanuts."
    return "Thanks, I will keep that in mind."


def chat(user: User, conversation: str, texts: list[str]) -> None:
    history = []
    for text in texts:
        context = user.context(text, max_tokens=500)
        # Only this request has the context, and at its end: a provider can cache all that precedes it.
        question = {"role": "user", "content": f"{quote(context.text)}\n\n{text}".lstrip()}
        answer = complete([{"role": "system", "content": "You help with cooking."}, *history, question])
        history += [{"role": "user", "content": text}, {"role": "assistant", "content": answer}]
        user.add(history, conversation=conversation)  # records only what is new
        context.answered(answer, conversation=conversation)  # links the answer to what the model was given
        print(f"{conversation}  {user.name}: {text}\n{conversation}  Assistant: {answer}")


with memql.open() as db:  # temporary; memql.open("./memory") keeps the data
    ann = db.user("ann", name="Ann")
    chat(ann, "monday", ["I am allergic to peanuts."])
    chat(ann, "friday", ["What should I cook?"])
    print(f"\n{ann.profile()}")
