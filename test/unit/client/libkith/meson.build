unit_modules = ['address', 'cache', 'cache_tier', 'client', 'flag', 'lookup', 'pick', 'socket', 'watch']
unit_deps = [kith_client_dep, threads, czmq] # for the peers that the tests play
unit_sources = files('fake_peer.c', 'lookup_dir.c')
