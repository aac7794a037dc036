"""Tell what WhatsApp has written in somebody's name from what that person has written.

iOS begins its own texts with a left-to-right mark, but pasted texts and those of people who also write from right to
left may begin with one too. A text in doubt is a message: a notice too many does less harm than a message lost.
"""

import re

MARK = "\u200e"

_ENCRYPTION = re.compile(r"Messages (?:and calls|to this \w+)[^\n]{0,40} end-to-end encrypt")
_NOTICE = re.compile(
    r"(?i)end-to-end|Ende-zu-Ende|extremo a extremo|ponta a ponta|bout en bout|security code|Sicherheitsnummer"
    r"|disappearing messages|selbstlöschende|\btap to |is a contact|Waiting for this message|^\w+: https://maps\."
    r"|^(?:POLL|UMFRAGE|ENCUESTA|ENQUETE|SONDAGE) ?:"
    r"|^(?:\w+ ){1,3}(?:omitted|weggelassen|omitid[oa]|ocultad[oa]|absente?|omise?|omess[oa]|weggelaten)$"
    r"|^(?:(?:missed|silenced|verpasster) )?(?:group )?(?:voice call|video call|Sprachanruf|Videoanruf)(?:$|[.,])"
    r"|^(?:(?:video)?llamada|chamada|ligação|appel)[\w ]{0,12} (?:perdida|manqué)"
    r"|message was deleted|deleted this message|Nachricht (?:wurde )?gelöscht|elimin\w+ este mensaje"
    r"|mensagem (?:foi )?apagada|message a été supprimé"
    r"|^You(?:['’]re now an admin| (?:un)?blocked this| pinned a message| were added| left$)| added you$"
    r"|(?:created|changed) (?:this |the )?(?:group|subject)"
)
_MEDIUM = re.compile(r"\w+(?: \w+){1,2}")


def is_notice(text: str, author: str, *, is_ios: bool, is_line_marked: bool) -> bool:
    """Return whether the program wrote a text. The line of a picture or a file has the mark before its date too."""
    if not (is_ios and text.startswith(MARK)):
        return _ENCRYPTION.match(text) is not None
    words = " ".join(text[:500].replace(MARK, "").split()).removeprefix("~ ")
    is_about_author = words.startswith(f"{author} ") or words.endswith((f"added {author}", f"removed {author}"))
    return bool(is_about_author or _NOTICE.search(words) or (is_line_marked and _MEDIUM.fullmatch(words)))
