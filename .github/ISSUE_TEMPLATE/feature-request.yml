name: Feature request
description: Describe something that you need and cannot do today.
labels: [enhancement]
body:
  - type: textarea
    id: need
    attributes:
      label: What do you need to do?
      description: Describe your situation and your goal, and what stands in your way.
    validations:
      required: true
  - type: textarea
    id: proposal
    attributes:
      label: How should it work?
      description: Sketch the field, flag or command. If etcd or another operator has the feature, link to it.
  - type: textarea
    id: workaround
    attributes:
      label: What do you do instead today?
      description: Say what you have tried, and why it is not enough.
  - type: input
    id: release
    attributes:
      label: Release
      description: Give the release that you use, if you use one already.
