unit_modules = ['flag_guard', 'flag_words']
