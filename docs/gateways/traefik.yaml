# Traefik's static configuration: traefik --configFile traefik.yaml
entryPoints:
  web:
    address: 127.0.0.1:8000
  # ForwardAuth calls Murmurate through this entry point. Keep it on loopback:
  # it adds the gateway's token to every request.
  murmurate:
    address: 127.0.0.1:8001
    forwardedHeaders:
      trustedIPs: [127.0.0.1]
      notAppendXForwardedFor: true

ping:
  manualRouting: true           # provides the 200 that fails open

providers:
  file:
    filename: traefik-routes.yaml
