builtin_rules: false
