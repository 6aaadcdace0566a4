unit_modules = ['profile_sum', 'sampler']
