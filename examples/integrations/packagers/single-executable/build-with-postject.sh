# Node 20, 22 and 24 write the program to dist/app. It becomes part of a copy of Node.
node build.js
node --experimental-sea-config sea-config.json
mv dist/app dist/app.blob
cp "$(node -p process.execPath)" dist/app
chmod u+w dist/app
postject dist/app NODE_SEA_BLOB dist/app.blob --sentinel-fuse NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2
