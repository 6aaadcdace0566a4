unit_modules = ['image_store', 'image_tool', 'image_builder', 'image_gaps']
