module github.com/coordsvc/coordsvc/deploy/helm/servertest

go 1.27.0
