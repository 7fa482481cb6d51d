// Validates objects against the Kubernetes schemas. Reads one JSON object per line from standard input.
//
//   node check-objects.js FOLDER      FOLDER is the path that get-kubernetes-models.sh prints
//
// Prints one line per object: "ok KIND", "unknown KIND" if Kubernetes has no such kind, or "wrong KIND NAME: reason".
const path = require("path");
const models = path.join(process.argv[2], "node_modules", "kubernetes-models");

for (const line of require("fs").readFileSync(0, "utf8").split("\n").filter(line => line)) {
  const object = JSON.parse(line);
  let model;
  try {
    model = require(path.join(models, object.apiVersion, object.kind))[object.kind];
  } catch {
    console.log(`unknown ${object.kind}`);
    continue;
  }
  try {
    new model(object).validate();
    console.log(`ok ${object.kind}`);
  } catch (fault) {
    console.log(`wrong ${object.kind} ${object.metadata.name}: ${fault.message}`);
  }
}
