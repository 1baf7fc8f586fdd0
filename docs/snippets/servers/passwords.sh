umask 077
for user in CONTROLLER HOST PUBLISHER CONSUMER; do
  echo "${user}_PASSWORD: \"$(openssl rand -hex 16)\""
done > passwords.conf
