"""Turn what a person says over time into a present state: tasks, amounts, goals and threads. The functions are pure."""
