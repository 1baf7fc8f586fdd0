<script setup lang="ts">
// A component also runs in the browser, so it reaches the pool through a handler in `server`.
const { data } = await useFetch('/api/description', { query: useRoute().query });
</script>

<template>
  <p>{{ data }}</p>
</template>
