<script lang="ts">
const { form } = $props();
</script>

<form method="POST">
  <input name="limit" type="number" aria-label="Limit" />
  <output>{form?.description}</output>
</form>
