"""Messages in the forms in which agents' programs send them. Each has `{}` for a text that is not the user's."""

_TIME = "\nCurrent time: Tuesday, December 29th, 2026 - 9:03 PM (UTC)\nReference UTC: 2026-12-29 21:03 UTC"
_RUNTIME = "\n\nRuntime: agent=main | session=agent:main:main | host=vm"
_RECALLED = '<relevant-memories>\nStored for "ann":\n- {}\n</relevant-memories>\n\n'


def join_queue(*entries):
    """Return the messages that have waited in OpenClaw. Each entry begins with the rest of its heading."""
    numbered = (f"---\nQueued #{number}{entry}" for number, entry in enumerate(entries, 1))
    return "\n\n".join(["[Queued messages while agent was busy]", *numbered])


SCHEDULED = {
    "Claude Code's task": '<scheduled-task name="daily" file="tasks/daily/SKILL.md">\n{}\n</scheduled-task>',
    "Codex's automation": "Automation: Daily\nAutomation ID: daily\nAutomation memory: $CODEX_HOME/memory.md\n\n{}",
    "Codex's heartbeat": "<heartbeat>\n<automation_id>a</automation_id>\n<instructions>{}</instructions></heartbeat>",
    "Codex's goal": '<codex_internal_context source="goal">\n{}\n</codex_internal_context>',
    "OpenClaw's job": "[cron:febbedc3-2231-4ee9-ac61-5564dcd2b182 daily] {}" + _TIME + "\n\nNobody is present.",
    "OpenClaw's job, with memories": "[Tue 2026-12-29 21:03 UTC] " + _RECALLED + "[cron:febbedc3 daily] Go on.",
    "OpenClaw's reminder": "A scheduled reminder has been triggered. The reminder content is:\n\n{}",
    "OpenClaw's heartbeat, in the user's wording": "{}" + _TIME,
    "OpenClaw's first heartbeat": "{}" + _TIME + _RUNTIME,
    "OpenClaw's default heartbeat": "Follow the heartbeat monitor scratch context when provided. {}",
    "OpenClaw's poll": "System: [2026-12-29 21:03:38 UTC] {}\n\n[OpenClaw heartbeat poll]",
    "Hermes's job": "[IMPORTANT: You are running as a scheduled cron job. Say [SILENT] or report.]\n\n{}",
    "Hermes's process": "[IMPORTANT: Background process p1 exited (exit code 1).\nCommand: make\nOutput:\n{}]",
}
"""Whole messages."""

ENVELOPES = {
    "OpenClaw's memories": "[Tue 2026-12-29 21:03 UTC] " + _RECALLED + "OWN" + _RUNTIME,
    "OpenClaw's ranked memories": "<recalled-memories>\nIdentity:\n- {} (95%)\n</recalled-memories>\n\nOWN",
    "OpenClaw's metadata": 'Thread starter: ⟦openclaw:ctx⟧\n```json\n"{}"\n```\n\nOWN',
    "OpenClaw's filtered metadata": "Conversation info: ⟦openclaw:ctx⟧\n\nHistory: ⟦openclaw:ctx⟧\n{}\n\nOWN",
    "OpenClaw's sender": 'Sender (untrusted metadata):\n```json\n"{}"\n```\n\n[Tue 2026-12-29 21:03 GMT+1] OWN',
    "OpenClaw's channel": "OWN\n\nContext: ⟦openclaw:ctx⟧\nTopic\n\n{}",
    "OpenClaw's events": "System: [2026-12-29 21:03:38 UTC] A job has ended.\nSystem: {}\n\nOWN",
    "OpenClaw's group": (
        "[Chat messages since your last reply - for context]\n{}\n\n[Current message - respond to this]\nOWN"
    ),
    "OpenClaw's context": "OWN\n<<<BEGIN_OPENCLAW_INTERNAL_CONTEXT>>>\n{}\n<<<END_OPENCLAW_INTERNAL_CONTEXT>>>",
    "OpenClaw's replies": 'Earlier replies (untrusted, nearest first):\n```json\n["{}"]\n```\n\nOWN',
    "OpenClaw's dated metadata": '[Tue 2026-12-29 21:03 UTC] Sender (untrusted metadata):\n```json\n"{}"\n```\n\nOWN',
    "OpenClaw's window": "Recent messages (untrusted, chronological, oldest first):\n#7 Kim: Hi\n#8 Kim: {}\n\nOWN",
    "OpenClaw's queue": (
        _RECALLED + join_queue(" (from Ann)\n") + "System: [2026-12-29 21:03:38 UTC] A job has ended.\n\nOWN"
    ),
    "Hermes's memories": "OWN\n\n<memory-context>\n## Mem0 Memory\n- {}\n</memory-context>",
    "Hermes's quotation": '[Replying to: "{}"]\n\nOWN',
}
"""Messages that have the user's words in the place of `OWN`."""
