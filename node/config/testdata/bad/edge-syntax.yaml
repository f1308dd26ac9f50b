origins:
  - http://o1
   - http://o2
	listen: x
