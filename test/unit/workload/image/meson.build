unit_modules = ['image_store']
