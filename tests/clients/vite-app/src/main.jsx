import { lazy, Suspense, useState } from "react";
import { createRoot } from "react-dom/client";
import "./style.css";

const Item = lazy(() => import("./Item.jsx"));

function App() {
  const [path, setPath] = useState(location.pathname);
  const [count, setCount] = useState(Number(localStorage.getItem("count")));
  const id = path.match(/^\/items\/(\d+)$/)?.[1];
  const openItem = () => {
    history.pushState(null, "", "/items/7");
    setPath(location.pathname);
  };
  const increment = () => {
    localStorage.setItem("count", count + 1);
    setCount(count + 1);
  };
  return (
    <Suspense>
      {id ? <Item id={id} /> : <h1>Home</h1>}
      <button onClick={increment}>Count: {count}</button>
      <button onClick={openItem}>Open item</button>
    </Suspense>
  );
}

navigator.serviceWorker.register("/sw.js");
createRoot(document.getElementById("root")).render(<App />);
