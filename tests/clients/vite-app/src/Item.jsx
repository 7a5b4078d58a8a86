export default function Item({ id }) {
  return <h1>Item {id}</h1>;
}
