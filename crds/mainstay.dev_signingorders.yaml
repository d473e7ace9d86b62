# Written by `mainstay crds`. Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    mainstay.dev/schema: '12'
  name: signingorders.mainstay.dev
spec:
  group: mainstay.dev
  names:
    categories:
    - mainstay
    kind: SigningOrder
    plural: signingorders
    shortNames:
    - sord
    singular: signingorder
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.identity
      name: Identity
      type: string
    - jsonPath: .spec.epoch
      name: Epoch
      type: integer
    - jsonPath: .status.outcome
      name: Outcome
      type: string
    - jsonPath: .status.reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: 'An order about one signing identity: init, adopt, failover or release. It is executed or refused once.'
        properties:
          spec:
            description: |-
              An order about one signing identity, from a user or from the escalation of a policy, in the namespace of the identity's
              group. It never changes, and is executed or refused once.
            properties:
              adopt:
                description: Start a new signing term of a key that has signed before, or whose record was restored from a backup.
                properties:
                  assertion:
                    description: The user's confirmation that no process with this key runs anywhere.
                    maxLength: 1024
                    minLength: 1
                    type: string
                  floor:
                    description: |-
                      The new term signs only above this height. It must be at least the highest height that the key has signed, or a
                      verified height of the chain plus the window.
                    format: int64
                    minimum: 1
                    type: integer
                  head:
                    description: |-
                      The height (or slot) after which the key has signed nothing. If the chain has a later signature, no term begins and the
                      key is disabled. Default: the block in progress when the order is executed, at most the floor.
                    format: int64
                    minimum: 0
                    type: integer
                  ignoredPods:
                    description: |-
                      Pods outside of the group (`namespace/name`) that report its key or do not answer, if the user confirms that they do
                      not sign with it.
                    items:
                      maxLength: 317
                      minLength: 3
                      type: string
                    maxItems: 16
                    type: array
                  podUid:
                    description: |-
                      Uid of the active signer's pod by the record, if the user confirms that this pod has stopped for good. The floor is
                      then the highest height that it signed, and may be below its ceiling.
                    maxLength: 36
                    minLength: 1
                    type: string
                  skipChainCheck:
                    description: Begin the first term without reading the chain for signatures of the key.
                    type: boolean
                required:
                - assertion
                - floor
                type: object
              by:
                description: The user who creates this object; an admission policy enforces it.
                maxLength: 512
                minLength: 1
                type: string
              epoch:
                description: |-
                  The signing term for which the order was given: it has no effect on a later one. For `adopt`, the highest term that
                  any signer, log or operator knows of; for `init`, 0.
                format: int64
                minimum: 0
                type: integer
              failover:
                description: Let another member sign.
                properties:
                  ignoredPods:
                    description: Pods outside of the group (`namespace/name`) that report its key, if the user confirms that they do not sign with it.
                    items:
                      maxLength: 317
                      minLength: 3
                      type: string
                    maxItems: 16
                    type: array
                  reason:
                    description: Why the order was given.
                    maxLength: 1024
                    type: string
                  to:
                    description: 'The member that is to sign; if it is not ready, the order is refused. Default: the first that is ready.'
                    maxLength: 63
                    minLength: 1
                    type: string
                type: object
              identity:
                description: The `SigningIdentity`.
                maxLength: 253
                minLength: 1
                type: string
              init:
                description: Create the record of a new key that has never signed.
                properties:
                  assertion:
                    description: The user's confirmation that this key has never signed anything.
                    maxLength: 1024
                    minLength: 1
                    type: string
                  ignoredPods:
                    description: |-
                      Pods outside of the group (`namespace/name`) that report its key or do not answer, if the user confirms that they do
                      not sign with it.
                    items:
                      maxLength: 317
                      minLength: 3
                      type: string
                    maxItems: 16
                    type: array
                  skipChainCheck:
                    description: Begin the first term without reading the chain for signatures of the key.
                    type: boolean
                required:
                - assertion
                type: object
              release:
                description: Confirm that the previous signer's pod has stopped for good, where Mainstay has no proof of it.
                properties:
                  assertion:
                    description: The user's confirmation that it has stopped, and how the user knows.
                    maxLength: 1024
                    minLength: 1
                    type: string
                  podUid:
                    description: The pod's uid by the record.
                    maxLength: 36
                    minLength: 1
                    type: string
                required:
                - assertion
                - podUid
                type: object
            required:
            - by
            - epoch
            - identity
            type: object
            x-kubernetes-validations:
            - message: 'an order never changes: write a new one instead of changing this'
              rule: self == oldSelf
            - message: exactly one of init, adopt, failover and release
              rule: '[has(self.init), has(self.adopt), has(self.failover), has(self.release)].filter(x, x).size() == 1'
          status:
            description: Outcome of an order.
            properties:
              member:
                description: 'For `failover`: the member that takes over.'
                type: string
              outcome:
                description: Outcome of an order.
                enum:
                - Accepted
                - Done
                - Refused
                type: string
              reason:
                description: Explanation of the outcome.
                type: string
            type: object
        required:
        - spec
        title: SigningOrder
        type: object
    served: true
    storage: true
    subresources:
      status: {}
