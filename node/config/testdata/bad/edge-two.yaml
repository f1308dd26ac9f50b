origins: [http://o1]
---
origins: [http://o2]
