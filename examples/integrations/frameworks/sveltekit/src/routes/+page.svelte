<script lang="ts">
const { data } = $props();
</script>

<p>{data.description}</p>
