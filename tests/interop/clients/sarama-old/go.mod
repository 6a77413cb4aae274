module interop

go 1.24

require (
	github.com/IBM/sarama v1.42.1
	github.com/xdg-go/scram v1.1.2
)
