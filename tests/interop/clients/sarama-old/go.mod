module interop

go 1.27

require (
	github.com/IBM/sarama v1.42.1
	github.com/xdg-go/scram v1.4.1
)
