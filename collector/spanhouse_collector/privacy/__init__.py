"""Privacy rules, which remove personal data and unwanted items from requests before these are written to disk."""
