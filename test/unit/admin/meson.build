unit_modules = ['history_query', 'shutdown']
unit_sources = files('fake_daemon.c')
foreach module : unit_modules
    unit_wraps += {module: ['kith_client_request', 'nanosleep']}
endforeach
