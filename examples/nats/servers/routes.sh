umask 077
password=$(openssl rand -hex 16)
cat > routes.conf <<END
authorization { user: route, password: "$password" }
routes: [
  "nats://route:$password@nats-1.example:6222"
  "nats://route:$password@nats-2.example:6222"
  "nats://route:$password@nats-3.example:6222"
]
END
