umask 077
for user in ADMIN REMOTE PUBLISHER CONSUMER; do
  echo "${user}_PASSWORD: \"$(openssl rand -hex 16)\""
done > passwords.conf
