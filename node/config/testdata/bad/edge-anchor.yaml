listen: :8090
origins: [http://o1]
admin: *me
