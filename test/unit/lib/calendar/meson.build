unit_modules = ['civil', 'cron', 'tz']
unit_sources = files('zones.c')
