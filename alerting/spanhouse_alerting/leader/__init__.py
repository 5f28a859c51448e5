"""The work that only the leader does: it evaluates rules, commits the results and sends notifications."""
