unit_modules = ['rule_file']
