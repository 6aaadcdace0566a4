unit_modules = ['cluster_checks', 'host_checks', 'peer_probe']
