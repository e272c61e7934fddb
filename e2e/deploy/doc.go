// Package deploy tests the packages, the image, the Helm chart, the alerts and the dashboard.
package deploy
