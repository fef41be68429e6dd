module orrery/rueidis

go 1.24

require github.com/redis/rueidis v1.0.69

require golang.org/x/sys v0.31.0 // indirect
