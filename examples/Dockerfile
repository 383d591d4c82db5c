# An image of quorate's command with the clients of Redis and PostgreSQL. In a clone of this repository:
#
#   npm install && npm run build && npm pack
#   docker build --file examples/Dockerfile --tag registry.example.com/quorate .
#   docker push registry.example.com/quorate
FROM node:26-slim
COPY quorate-*.tgz /tmp/quorate.tgz
RUN npm install --prefix /app --no-fund --no-audit /tmp/quorate.tgz ioredis pg && rm /tmp/quorate.tgz
ENV PATH=/app/node_modules/.bin:$PATH
USER node
ENTRYPOINT ["quorate"]
