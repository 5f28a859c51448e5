"""The notifier sends notifications to their receivers, retries them, and reports failures."""
