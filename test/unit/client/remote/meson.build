unit_modules = ['bind_choice', 'host_facts']
