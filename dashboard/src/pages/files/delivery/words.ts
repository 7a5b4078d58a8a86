/** Text of the delivery panel and its dialog. */

export const words = {
  title: "Delivery",
  open: "Configure delivery",
  save: "Save delivery settings",
  saved: "Delivery settings saved",
  resizing: {
    label: "Images",
    on: "Resized on request",
    off: "Originals only",
    enable: "Resize images for ?width=, ?height= and ?format=",
  },
  strict: {
    label: "If not resizable",
    on: "Return an error",
    off: "Send the original",
    enable: "Return an error instead of the original if an image cannot be resized",
  },
  referrers: {
    label: "Embedding",
    any: "Allowed on any page",
    field: "Allowed referrers",
    hint: "Hosts that may embed the files, such as example.com, *.example.com. Empty allows all.",
  },
  versions: {
    label: "Old versions",
    hidden: "Hidden from anonymous viewers",
    served: "Not hidden",
    hide: "Hide old versions from anonymous viewers",
  },
};
