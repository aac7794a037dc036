"""What somebody spent or measured, the goals with which it is compared, and its sums."""
