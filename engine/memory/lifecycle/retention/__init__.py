"""What the tenant forgets by itself: how often searches find each item, and the rules that use it."""
